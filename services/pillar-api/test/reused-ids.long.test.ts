import { describe } from 'node:test';
import { defineReusedIdTests } from './reused-ids-suite.ts';

describe('reusing the ID of a deleted record', () => defineReusedIdTests());
