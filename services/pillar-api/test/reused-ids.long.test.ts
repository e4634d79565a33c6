import { describe } from 'node:test';
import { testReusedIds } from './reused-ids-suite.ts';

describe('reusing the ID of a deleted collection', () => testReusedIds());
