// Recognizes a `send` that cannot be copying the backup, but could succeed anyway.

const SCRIPT_NAME = /\.(?:sh|bash|py|pl|rb|[cm]?[jt]s)$/u;
const INTERPRETER = /^(?:\.|source|(?:ba|da|k|z)?sh|python[\d.]*|perl|ruby|node)$/u;
/** These run the command that follows their own arguments. */
const WRAPPER =
  /^(?:exec|env|sudo|runuser|timeout|nice|ionice|nohup|flock|retry|if|then|else|until|while|do|!|\{)$/u;
const SYSTEM_FOLDER = /^(?:\/usr)?\/s?bin\//u;

/** A script reads BACKUP from its environment. */
export const mayUseBackup = (command: string): boolean =>
  /\bBACKUP\b/u.test(command) || command.split(/[;&|()\n]/u).some(runsScript);

/** Without a path, a script can't be told from a program on a host that this machine can't see. */
const isScriptPath = (word: string): boolean =>
  !word.includes(':') && (word.includes('/') || SCRIPT_NAME.test(word));

function runsScript(simpleCommand: string): boolean {
  const words = (simpleCommand.replace(/["']/gu, '').match(/\S+/gu) ?? [])
    .filter((word) => !/^\w+=/u.test(word))
    .map((word) => word.replace(SYSTEM_FOLDER, ''));
  const [program = '', ...args] = words;
  if (INTERPRETER.test(program)) {
    const operands = args.filter((word) => !word.startsWith('-'));
    return args.some((word) => /^-\w*c$/u.test(word)) ? runsScript(operands.join(' ')) : operands.length > 0;
  }
  if (!WRAPPER.test(program)) return isScriptPath(program);
  // Skips options, durations, the name of a user and the path of a lock.
  const start = args.findIndex((word, index) => !/^[-\d]/u.test(word) && args[index - 1] !== '-u');
  return start >= 0 && runsScript(args.slice(start + Number(program === 'flock')).join(' '));
}
