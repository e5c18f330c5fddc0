// What commands print: text or JSON, tables, colors, progress and units. The command line and the lab's commands share it.

export { colors, createColors } from './colors';
export { joinLines, Output, type Lines, type Row } from './output';
export { fields, table, time, type Cell } from './table';
export { truncate, widthOf } from './text-width';
export * from './units';
