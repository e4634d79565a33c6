import { testOutlines } from './outlines-suite.ts';

testOutlines(async () => ({}));
