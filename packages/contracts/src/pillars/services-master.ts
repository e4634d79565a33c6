/** A real master's ID begins with a letter or digit, so no stored master can have this one. */
export const SERVICES_MASTER = '_services';
