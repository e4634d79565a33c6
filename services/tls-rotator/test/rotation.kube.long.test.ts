// The rotation of the everyday test, and then the second round of restarts, which drops the old CA.
import './rotation.kube.test.ts';
