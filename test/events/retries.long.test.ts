import { describe } from 'node:test';
import { defineRetryTests } from './retries-suite.ts';

describe('failing events', { concurrency: 3 }, () => defineRetryTests(async () => ({})));
