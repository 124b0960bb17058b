"""The lint of printed commands finds each way to insert an unquoted word, and accepts quoted words and prose."""
import pytest

from quoting import faults_in_c, faults_in_console


@pytest.mark.parametrize("source", [
    r'print(out, "To remove it:\n\n    aws secretsmanager delete-secret "  "--secret-id %s\n", member_text(row, "name"));',
    r'err_set(err, code, "%s has %" PRIu64 " (%.*s). Run `redoubt user show %s`.", SHELL(a), n, len, text, name);',
    r'print(out, "See: redoubt user show %.64s", SHELL(name));',
    r"""print(out, "To undo it: redoubt access revoke --secret '%s'", secret);""",
    r'err_set(err, code, "It is too late, so add --at %s", time);',
    r'print(out, "Run: redoubt protect%s", has_name ? name : "");',
    r'cli_sentence(cli, "Rotated {Name}. To follow it: redoubt rotation history {Name}", NULL);',
])
def test_an_unquoted_word_in_c_is_found(source):
    assert len(list(faults_in_c(source))) == 1


@pytest.mark.parametrize("source", [
    r'err_set(err, code, "%s is lost. Run `redoubt region remove %s` in %s.", name, SHELL(name), here);',
    r'print(out, "See: redoubt user show %s. It lists %s.", SHELL_OPERAND(text_of(a, b)), name);',
    r'print(out, "Run: redoubt protect%s", is_dry ? " --dry-run" : "");',
    r'print(stderr, "redoubt: %s does not answer", name); /* "Run: redoubt %s" */',
    r'RUN(judge, HERE, "Then", "failover-group update %s --add-region %s", group, region);',
    r'cli_sentence(cli, "Rotated {Name}. To follow it: redoubt rotation history {$Name}", NULL);',
])
def test_quoted_words_and_prose_in_c_pass(source):
    assert not list(faults_in_c(source))


@pytest.mark.parametrize("source, n_faults", [
    ("const line = `redoubt secret get ${name}`;", 1),
    ("<code>\n  redoubt fault start {node.name}\n</code>", 1),
    ('const line = "sudo redoubt node remove " + id;', 1),
    ("const line = shell`redoubt secret get ${name}`; // `redoubt secret get ${name}`", 0),
    ("<p>Run <code>redoubt invite</code> in {region}.</p>", 0),
])
def test_the_console(source, n_faults):
    assert len(list(faults_in_console(source))) == n_faults
