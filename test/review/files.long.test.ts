import { describe } from 'node:test';
import { testFiles } from './files-suite.ts';

describe('the estate as files, on SQLite', () => testFiles(async () => ({})));
