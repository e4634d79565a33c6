// Runs all generated commits.
import './plans.long.test.ts';
