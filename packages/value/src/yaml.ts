// YAML support for outlines. The browser loads this only when it opens an editor.
export { createKeyLineFinder } from './yaml-key-line.ts';
export { asOutlineYaml } from './yaml-read.ts';
export { findMarkerTags } from './yaml-tags.ts';
export { outlineToYaml } from './yaml-write.ts';
