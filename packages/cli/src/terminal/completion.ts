import { type Command, defineCommand, type OptionSpec } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { readProfiles } from '../host/profiles.ts';
import { createSession } from '../session.ts';
import { GLOBAL_OPTIONS } from './command-line.ts';
import { fetchResourceNames, getArgumentResourceKind } from './resource-names.ts';

/**
 * Shell scripts that get their candidates from `colonnade __complete`, which prints one per line, followed by a tab and
 * its help. If there are no candidates, the shell completes file names.
 */
const COMPLETION_SCRIPTS: Readonly<Record<string, string>> = {
  bash: `_colonnade() {
  local line candidates=()
  while IFS= read -r line; do candidates+=("\${line%%$'\\t'*}"); done \
    < <("\${COMP_WORDS[0]}" __complete "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
  COMPREPLY=("\${candidates[@]}")
  if [ "\${#COMPREPLY[@]}" -eq 0 ]; then compopt -o default; fi
}
complete -F _colonnade colonnade
`,
  zsh: `#compdef colonnade
_colonnade() {
  local line word help
  local -a candidates
  while IFS= read -r line; do
    word="\${line%%$'\\t'*}"
    help="\${line#*$'\\t'}"
    candidates+=("\${word//:/\\\\:}:\${help}")
  done < <("\${words[1]}" __complete "\${(@)words[2,$CURRENT]}" 2>/dev/null)
  if (( \${#candidates} )); then _describe 'colonnade' candidates; else _files; fi
}
if [ "\${funcstack[1]}" = "_colonnade" ]; then _colonnade "$@"; else compdef _colonnade colonnade; fi
`,
  fish: `function __colonnade_complete
    set -l words (commandline -opc) (commandline -ct)
    $words[1] __complete $words[2..-1] 2>/dev/null
end
complete -c colonnade -a '(__colonnade_complete)'
`,
};

export const completionCommand = defineCommand({
  path: 'completion',
  summary: 'print the completion script for a shell',
  args: { shell: { help: 'bash, zsh or fish' } },
  examples: [
    ['source <(colonnade completion bash)', 'in ~/.bashrc'],
    ['colonnade completion zsh > ~/.zfunc/_colonnade', 'for zsh, where that folder is in fpath'],
    ['colonnade completion fish > ~/.config/fish/completions/colonnade.fish', 'for fish'],
  ],
  async run({ out, json }, { args }) {
    const script = Object.hasOwn(COMPLETION_SCRIPTS, args.shell) ? COMPLETION_SCRIPTS[args.shell] : undefined;
    if (script === undefined)
      throw usageError(
        `no completion for "${args.shell}": choose one of ${Object.keys(COMPLETION_SCRIPTS).join(', ')}`,
      );
    if (json) return await out.json({ shell: args.shell, script });
    await out.write(script);
  },
});

export type CompletionCandidate = { word: string; help: string };

/** Prints the completions for the last word, one per line, each followed by a tab and its help. */
export async function printCompletions(
  commands: readonly Command[],
  words: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<number> {
  const localCandidates = findLocalCompletions(commands, words, env);
  const allCandidates =
    localCandidates.length > 0 ? localCandidates : await fetchNameCandidates(commands, words, env);
  const lines = allCandidates.map(({ word, help }) => `${word}\t${help}\n`);
  process.stdout.write(lines.join(''));
  return EXIT.ok;
}

/** How long completion waits for the API. */
const API_TIMEOUT_MS = 3000;
/** Only names that match are offered, because minions choose their own IDs and bash inserts completions unquoted. */
const SHELL_SAFE_NAME = /^[\p{L}\p{N}_][\p{L}\p{N}_.@+-]*$/u;

/** Fetches the IDs and names in the estate that could complete the last word. */
async function fetchNameCandidates(
  commands: readonly Command[],
  words: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<CompletionCandidate[]> {
  const command = commands.find((candidate) => candidate.path.every((word, i) => words[i] === word));
  if (command === undefined) return [];
  const fields = pairWordsWithFields(command, words.slice(command.path.length));
  const [field = '', prefix = ''] = fields.pop() ?? [];
  const { profile, url, master } = Object.fromEntries(fields);
  const { api } = createSession(env, AbortSignal.timeout(API_TIMEOUT_MS), { json: false, profile, url });
  const kind = getArgumentResourceKind(command, field);
  const names = await fetchResourceNames(api, commands, kind, { prefix, master });
  return names
    .filter((word) => word.startsWith(prefix) && SHELL_SAFE_NAME.test(word))
    .map((word) => ({ word, help: kind }));
}

/**
 * Pairs each word with the argument or option that it supplies a value for. An option name is paired with an empty
 * string.
 */
function pairWordsWithFields(command: Command, words: readonly string[]): [field: string, word: string][] {
  const options: Record<string, OptionSpec> = { ...command.options, ...GLOBAL_OPTIONS };
  const args = Object.keys(command.args);
  return words.map((word, index) => {
    const option = /^--(.+)$/u.exec(words[index - 1] ?? '')?.[1] ?? '';
    if (options[option]?.value !== undefined) return [option, word];
    if (word.startsWith('-')) return ['', word];
    const [next = ''] = args;
    if (!command.args[next]?.repeat) args.shift();
    return [next, word];
  });
}

/**
 * Finds completions without calling the API, reading only the profile names from disk. The last word is the one being
 * typed, and may be empty.
 */
export function findLocalCompletions(
  commands: readonly Command[],
  words: readonly string[],
  env: NodeJS.ProcessEnv,
): CompletionCandidate[] {
  const currentWord = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  const command = commands.find((candidate) => candidate.path.every((word, i) => before[i] === word));
  const allCandidates =
    command === undefined
      ? listSubcommands(commands, before)
      : listOptionCandidates(command, before, currentWord, env);
  const matches = allCandidates.filter(({ word }) => word.startsWith(currentWord));
  return [...new Map(matches.map((candidate) => [candidate.word, candidate])).values()];
}

function listSubcommands(commands: readonly Command[], before: readonly string[]): CompletionCandidate[] {
  return commands
    .filter(
      (command) => command.path.length > before.length && before.every((word, i) => command.path[i] === word),
    )
    .map((command) => ({
      word: command.path[before.length] ?? '',
      help: command.path.length === before.length + 1 ? command.summary : '',
    }));
}

function listOptionCandidates(
  command: Command,
  before: readonly string[],
  currentWord: string,
  env: NodeJS.ProcessEnv,
): CompletionCandidate[] {
  const options: Record<string, OptionSpec> = { ...command.options, ...GLOBAL_OPTIONS };
  const lastOptionName = /^--(.+)$/u.exec(before.at(-1) ?? '')?.[1];
  const lastOption = lastOptionName === undefined ? undefined : options[lastOptionName];
  if (lastOption?.value !== undefined) {
    if (lastOptionName === 'profile') return listProfileCandidates(env);
    return (lastOption.choices ?? []).map((word) => ({ word, help: '' }));
  }
  if (!currentWord.startsWith('-')) return [];
  return [
    ...Object.entries(options).map(([name, { help }]) => ({ word: `--${name}`, help })),
    { word: '--help', help: 'show this help' },
  ];
}

function listProfileCandidates(env: NodeJS.ProcessEnv): CompletionCandidate[] {
  try {
    return Object.entries(readProfiles(env).profiles).map(([word, { url }]) => ({ word, help: url }));
  } catch {
    return [];
  }
}
