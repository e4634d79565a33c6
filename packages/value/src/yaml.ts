// The YAML of outlines. A browser loads it only for an editor.
export { createKeyFinder } from './yaml-place.ts';
export { asOutlineYaml } from './yaml-read.ts';
export { tagsIn } from './yaml-tags.ts';
export { outlineToYaml } from './yaml-write.ts';
