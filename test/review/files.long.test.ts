import { describe } from 'node:test';
import { testEstateFiles } from './files-suite.ts';

describe('the estate as files, on SQLite', () => testEstateFiles(async () => ({})));
