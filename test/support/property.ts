// Every test imports fast-check from here, so that no property runs without the seed. The linter enforces this.
// biome-ignore lint/style/noRestrictedImports: this is the one place
import * as fc from 'fast-check';
import { seed } from './seed.ts';

fc.configureGlobal({ seed });

export { fc };
