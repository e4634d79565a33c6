// Runs the long test on MongoDB.
import './side-doors.long.test.ts';
