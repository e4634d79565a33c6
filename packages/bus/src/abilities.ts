/** The metadata of every service. It tells a process of this release from an earlier one. */
export const ABILITIES = { review: '1' } as const;
