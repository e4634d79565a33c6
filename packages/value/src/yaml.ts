// The YAML of outlines. A browser loads it only for an editor.
export { asOutlineYaml } from './yaml-read.ts';
export { outlineToYaml } from './yaml-write.ts';
