// Quotes the words of the commands that the console shows. tests/lint/quoting.py finds words that bypass this module.

/** zsh expands a word that begins with "=". In fish, a backslash between single quotes would escape the closing quote. */
const quoted = (word: string): string => (/^[\w/-][\w/+=.@:,-]*$/.test(word) ? word : `'${word.replace(/['\\]/g, "'\\$&'")}'`);

/** The tag of a template for a command. Each inserted text becomes one word, and each inserted list becomes several. */
export function shell(parts: TemplateStringsArray, ...inserted: (string | readonly string[])[]): string {
  return String.raw({ raw: parts }, ...inserted.map((words) => [words].flat().map(quoted).join(" ")));
}
