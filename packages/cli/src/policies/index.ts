import { compliance } from './compliance.ts';
import { TECHNIQUE_EDITOR } from './editor.ts';
import { RULES } from './rules.ts';
import { TECHNIQUES } from './techniques.ts';

export const POLICIES = [...TECHNIQUES, ...TECHNIQUE_EDITOR, ...RULES, compliance];
