// Runs the migration tests on Salt 3007.
import './move.long.test.ts';
