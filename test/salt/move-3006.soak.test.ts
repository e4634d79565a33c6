// Runs the migration tests on Salt 3006.
import './move.long.test.ts';
