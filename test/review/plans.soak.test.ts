// All generated commits.
import './plans.long.test.ts';
