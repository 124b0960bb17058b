#include "transfer/files/env_names.h"

#include "base/check.h"
#include "model/policy_pattern.h"

#include <stddef.h>

/* There are no blanket patterns such as "LD_*", "GIT_*" or "NODE_*", because they would also match
 * harmless names such as LD_SDK_KEY, GIT_TOKEN and NODE_AUTH_TOKEN. */
/* clang-format off */
static const char *const reserved[] = {
    /* The dynamic loader and the C library (ld.so(8), "Secure-execution mode"). */
    "LD_PRELOAD*", "LD_AUDIT*", "LD_*_PATH*", "LD_DEBUG*", "LD_PROFILE*", "LD_TRACE_*", "LD_BIND_*",
    "LD_ASSUME_KERNEL", "LD_DYNAMIC_WEAK", "LD_HWCAP_MASK", "LD_SHOW_AUXV", "LD_USE_LOAD_BIAS",
    "DYLD_*", "GLIBC_TUNABLES", "GCONV_PATH", "GETCONF_DIR", "LOCPATH", "NLSPATH", "MALLOC_*",
    "HOSTALIASES", "LOCALDOMAIN", "RES_OPTIONS", "RESOLV_HOST_CONF", "TZDIR", "TERMINFO*",
    /* Search paths for programs and their settings. */
    "PATH", "HOME", "SHELL", "TMPDIR", "XDG_*", "EDITOR", "VISUAL", "PAGER", "MANPAGER", "BROWSER",
    "LESSOPEN", "LESSCLOSE", "SSH_ASKPASS*", "SSH_AUTH_SOCK", "SUDO_ASKPASS",
    /* Shells. */
    "ENV", "BASH_*", "BASHOPTS", "SHELLOPTS", "IFS", "CDPATH", "FPATH", "MODULE_PATH", "ZDOTDIR",
    "GLOBIGNORE", "PS0", "PS1", "PS2", "PS3", "PS4", "PROMPT", "PROMPT2", "PROMPT3", "PROMPT4",
    "RPROMPT*", "RPS1", "RPS2", "PROMPT_COMMAND", "MAILPATH", "HISTFILE", "INPUTRC", "NULLCMD",
    "READNULLCMD",
    /* Bash and zsh evaluate what is assigned to these as arithmetic, which can run commands and set
     * other variables. */
    "RANDOM", "SRANDOM", "SECONDS", "OPTIND", "HISTCMD", "LINENO", "MAILCHECK", "BASHPID", "PPID",
    "UID", "EUID", "GID", "EGID", "SHLVL", "COLUMNS", "LINES", "HISTSIZE", "SAVEHIST", "FUNCNEST",
    "KEYTIMEOUT", "LISTMAX", "TMOUT", "ERRNO", "TRY_BLOCK_*", "ZLE_*",
    /* Runtimes of languages, and their package managers. */
    "PYTHONPATH", "PYTHONHOME", "PYTHONSTARTUP", "PYTHONUSERBASE", "PYTHONWARNINGS",
    "PYTHONBREAKPOINT", "PYTHONINSPECT", "PYTHONPLATLIBDIR", "PYTHONPYCACHEPREFIX",
    "PYTHONEXECUTABLE", "PYTHONHTTPSVERIFY", "NODE_OPTIONS", "NODE_PATH", "PERL5*", "PERLLIB",
    "RUBYOPT", "RUBYLIB", "GEM_HOME", "GEM_PATH", "BUNDLE_GEMFILE", "JAVA_HOME", "JAVA_OPTS",
    "JAVA_TOOL_OPTIONS", "_JAVA_OPTIONS", "JDK_JAVA_OPTIONS", "CLASSPATH", "PHPRC",
    "PHP_INI_SCAN_DIR", "LUA_INIT*", "LUA_PATH*", "LUA_CPATH*", "DOTNET_STARTUP_HOOKS", "CORECLR_*",
    "GODEBUG", "GOFLAGS", "ERL_*FLAGS", "NPM_CONFIG_*SHELL", "NPM_CONFIG_*CONFIG",
    "NPM_CONFIG_NODE_OPTIONS",
    /* Tools that run commands from their settings. */
    "GIT_SSH", "GIT_*_COMMAND", "GIT_ASKPASS", "GIT_CONFIG*", "GIT_DIR", "GIT_EXEC_PATH",
    "GIT_EXTERNAL_DIFF", "GIT_*EDITOR", "GIT_PAGER", "GIT_TEMPLATE_DIR", "AWS_CONFIG_FILE",
    "AWS_SHARED_CREDENTIALS_FILE", "AWS_PAGER",
    /* Proxies, endpoints and trusted certificate authorities. */
    "HTTP_PROXY", "HTTPS_PROXY", "FTP_PROXY", "ALL_PROXY", "NO_PROXY", "AWS_ENDPOINT_URL*",
    "DOCKER_HOST", "SSL_CERT_FILE", "SSL_CERT_DIR", "SSLKEYLOGFILE", "OPENSSL_CONF*",
    "OPENSSL_ENGINES", "OPENSSL_MODULES", "AWS_CA_BUNDLE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE",
    "NODE_EXTRA_CA_CERTS", "NODE_TLS_REJECT_UNAUTHORIZED", "GIT_SSL_NO_VERIFY", "GIT_SSL_CA*",
};
/* clang-format on */

bool env_name_is_reserved(const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(reserved); i++) {
        if (policy_pattern_matches(reserved[i], name, false)) {
            return true;
        }
    }
    return false;
}
