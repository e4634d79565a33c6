/** The conditions of partial indexes, which a query must repeat literally. */
export const IS_RELOCATION = "op IN ('move', 'restore')";
export const IS_OUTLINE = `is_secret = 1 AND instr(value, '"$outline":"{\\"hidden') > 0`;
