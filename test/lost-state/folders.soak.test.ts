// Runs every row of the table.
import './folders.long.test.ts';
