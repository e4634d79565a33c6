import { describe } from 'node:test';
import { definePeopleTests } from './people-suite.ts';

describe('people, on SQLite', () => definePeopleTests(async () => ({})));
