import manifest from '../../../package.json' with { type: 'json' };

/** Bundling inlines the manifest, so the single-file CLI knows its version too. */
export const VERSION: string = manifest.version;
