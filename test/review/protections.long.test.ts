import { describe } from 'node:test';
import { testProtections } from './protections-suite.ts';

describe('protections and proposals, on SQLite', () => testProtections(async () => ({})));
