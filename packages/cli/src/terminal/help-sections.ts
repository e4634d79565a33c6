/** The top-level commands, grouped by task, with everyday work first. */
export const HELP_SECTIONS: Readonly<Record<string, readonly string[]>> = {
  'Work with pillars': [
    'pillar',
    'secret',
    'explain',
    'history',
    'diff',
    'minion',
    'collection',
    'scope',
    'changes',
  ],
  'Get started': ['start', 'login', 'logout', 'whoami', 'profile', 'master', 'completion'],
  'Review changes': ['pull', 'plan', 'apply', 'proposal', 'protection', 'schema', 'repository', 'review'],
  'Move data in and out': ['import', 'export', 'render', 'adopt', 'inventory'],
  'Control access and secrets': ['token', 'revocation', 'audit', 'exposure', 'key', 'ca', 'bridge-key'],
  'Assign states to minions': ['technique', 'directive', 'rule'],
  Automate: ['hooks', 'generation', 'task', 'template', 'service', 'subscription', 'events'],
  'Run an installation': [
    'health',
    'status',
    'doctor',
    'deploy',
    'backup',
    'retention',
    'store',
    'bus',
    'tls',
    'limits',
  ],
};

const COMMAND_ORDER = Object.values(HELP_SECTIONS).flat();

/** Returns the help section that lists a top-level command. */
export function findHelpSection(word: string): string | undefined {
  return Object.keys(HELP_SECTIONS).find((section) => HELP_SECTIONS[section]?.includes(word));
}

/** Sorts commands in the order of `HELP_SECTIONS`. Those with the same first word keep their order. */
export function sortByHelpSection<T extends { path: readonly string[] }>(commands: readonly T[]): T[] {
  const rank = ({ path: [word = ''] }: T) => COMMAND_ORDER.indexOf(word);
  return commands.toSorted((a, b) => rank(a) - rank(b));
}
