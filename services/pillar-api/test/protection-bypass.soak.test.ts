// Runs the long test on MongoDB.
import './protection-bypass.long.test.ts';
