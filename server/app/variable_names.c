#include "server/app/variable_names.h"

#include "base/check.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* The right to write a secret must not become the right to run code on the machines that read it.
 * A "*" at the start or the end of a pattern matches any text. docs/reference/programs.md
 * summarizes this table.
 */
static const struct {
    const char *reason;
    const char *patterns;
} dangers[] = {
    {"controls the loader or the C library",
     "LD_PRELOAD* LD_LIBRARY_PATH* LD_AUDIT LD_DEBUG* LD_PROFILE* LD_BIND_* LD_ORIGIN_PATH "
     "LD_DYNAMIC_WEAK LD_HWCAP_MASK LD_SHOW_AUXV LD_TRACE_* LD_USE_LOAD_BIAS LD_ASSUME_KERNEL "
     "LD_POINTER_GUARD LD_PREFER_MAP_32BIT_EXEC LD_RUN_PATH LD_VERBOSE LD_WARN DYLD_* GLIBC_* "
     "MALLOC_* GCONV_PATH GETCONF_DIR LOCPATH NLSPATH TZDIR HOSTALIASES LOCALDOMAIN RES_OPTIONS "
     "RESOLV_* ASAN_* LSAN_* MSAN_* TSAN_* UBSAN_*"},
    {"decides where programs and their settings are found",
     "PATH HOME SHELL PWD OLDPWD TMPDIR TMP TEMP XDG_* TERMINFO* TERMCAP TERMPATH KUBECONFIG "
     "DOCKER_HOST DOCKER_CONFIG KRB5_CONFIG SASL_PATH ODBCINI ODBCSYSINI PGSERVICEFILE "
     "PGSYSCONFDIR PSQLRC LIBMYSQL_PLUGIN* MARIADB_PLUGIN_DIR MYSQL_HOME GTK_MODULES GTK_PATH "
     "GIO_EXTRA_MODULES GIO_MODULE_DIR QT_PLUGIN_PATH"},
    {"controls a shell",
     "ENV BASH_* BASHOPTS SHELLOPTS IFS CDPATH FPATH GLOBIGNORE PROMPT_COMMAND PS0 PS1 PS2 PS3 PS4 "
     "ZDOTDIR INPUTRC HISTFILE"},
    {"names a command that programs run",
     "EDITOR VISUAL PAGER MANPAGER BROWSER LESSOPEN LESSCLOSE *_ASKPASS GIT_SSH GIT_SSH_COMMAND "
     "GIT_CONFIG* GIT_EXEC_PATH GIT_EXTERNAL_DIFF GIT_PROXY_COMMAND GIT_EDITOR GIT_SEQUENCE_EDITOR "
     "GIT_PAGER GIT_DIR GIT_TEMPLATE_DIR GIT_ALLOW_PROTOCOL RSYNC_RSH RSYNC_CONNECT_PROG "
     "TAR_OPTIONS MAKEFLAGS MAKEFILES CC CXX RUSTC RUSTC_WRAPPER RUSTFLAGS"},
    {"makes a language's runtime load other code",
     "PYTHONPATH PYTHONHOME PYTHONSTARTUP PYTHONINSPECT PYTHONWARNINGS PYTHONBREAKPOINT "
     "PYTHONUSERBASE PYTHONEXECUTABLE PYTHONPLATLIBDIR PYTHONPYCACHEPREFIX GUNICORN_CMD_ARGS "
     "PERL5* PERLLIB PERLIO* RUBYOPT RUBYLIB RUBYPATH GEM_HOME GEM_PATH BUNDLE_GEMFILE BUNDLE_PATH "
     "NODE_OPTIONS NODE_PATH NODE_REPL_EXTERNAL_MODULE NPM_CONFIG_* BUN_OPTIONS CLASSPATH "
     "JAVA_HOME *JAVA_OPTS *JAVA_OPTIONS JAVA_TOOL_OPTIONS JVM_OPTS CATALINA_OPTS MAVEN_OPTS "
     "GRADLE_OPTS DOTNET_STARTUP_HOOKS DOTNET_ADDITIONAL_DEPS DOTNET_SHARED_STORE DOTNET_ROOT* "
     "DOTNET_DIAGNOSTICPORTS CORECLR_* COMPLUS_* ASPNETCORE_HOSTINGSTARTUPASSEMBLIES PHPRC "
     "PHP_INI_SCAN_DIR LUA_INIT* LUA_PATH* LUA_CPATH* TCLLIBPATH R_PROFILE* ERL_FLAGS ERL_AFLAGS "
     "ERL_ZFLAGS ERL_LIBS ELIXIR_ERL_OPTIONS GOFLAGS GODEBUG GOROOT GOTOOLCHAIN"},
    {"redirects connections or changes whom they trust",
     "HTTP_PROXY HTTPS_PROXY FTP_PROXY ALL_PROXY NO_PROXY GRPC_PROXY SSL_CERT_FILE SSL_CERT_DIR "
     "SSLKEYLOGFILE OPENSSL_* *_CA_BUNDLE CURL_HOME WGETRC NODE_EXTRA_CA_CERTS "
     "NODE_TLS_REJECT_UNAUTHORIZED PYTHONHTTPSVERIFY GIT_SSL_* GOPROXY PIP_* AWS_ENDPOINT_URL* "
     "AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE AWS_CONTAINER_* REDOUBT_*"},
    {"belongs to the service manager",
     "NOTIFY_SOCKET LISTEN_PID LISTEN_FDS LISTEN_FDNAMES WATCHDOG_PID WATCHDOG_USEC "
     "CREDENTIALS_DIRECTORY DBUS_*"},
};

bool variable_name_is_valid(const char *name) {
    const size_t len =
        strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-");

    return len > 0 && len <= VARIABLE_NAME_MAX && name[len] == '\0' &&
           strchr("0123456789.-", name[0]) == NULL;
}

static bool matches(const char *pattern, size_t len, const char *name) {
    const size_t name_len = strlen(name);

    if (pattern[0] == '*') {
        return name_len >= len - 1 &&
               strncasecmp(name + name_len - (len - 1), pattern + 1, len - 1) == 0;
    }
    if (pattern[len - 1] == '*') {
        return strncasecmp(name, pattern, len - 1) == 0;
    }
    return name_len == len && strncasecmp(name, pattern, len) == 0;
}

const char *variable_name_danger(const char *given) {
    char name[VARIABLE_NAME_MAX + 1];

    (void)snprintf(name, sizeof(name), "%s", given);
    for (char *at = name; (at = strpbrk(at, ".-")) != NULL;) {
        *at = '_';
    }
    for (size_t i = 0; i < ARRAY_LEN(dangers); i++) {
        for (const char *at = dangers[i].patterns; *at != '\0'; at += strspn(at, " ")) {
            const size_t len = strcspn(at, " ");

            if (matches(at, len, name)) {
                return dangers[i].reason;
            }
            at += len;
        }
    }
    return NULL;
}
