/** The screens of the top bar. `g` and the first letter of its id opens one. */
export const SCREENS = [
  { id: 'overview', title: 'Overview' },
  { id: 'minions', title: 'Minions' },
  { id: 'collections', title: 'Collections' },
  { id: 'proposals', title: 'Proposals' },
  { id: 'activity', title: 'Activity' },
  { id: 'health', title: 'Health' },
  { id: 'tokens', title: 'Tokens' },
] as const;
