/** The original runs the release's own services. Without it, the tests start this version's as processes. */
export const inProcess = undefined;
