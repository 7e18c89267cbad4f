// A table of any length. Only the visible rows are elements. Arrow keys, Page Up, Page Down, Home
// and End choose a row, Enter opens it.
import type { ComponentChildren, RefObject, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { scrollTo, windowOf } from "./window";
import "./long_table.css";

/** In pixels, as in long_table.css. */
const kRowHeights = { plain: 30, stacked: 52 };
/** In a narrower table, the first column has a line of its own, so that keys and topics stay readable. */
const kStackedWidth = 480;

export interface Column<T> {
  key: string;
  title: string;
  /** A track of CSS grid, such as "2fr" or "6rem". */
  width: string;
  isNumber?: boolean;
  isSortable?: boolean;
  /** Hidden on narrow screens. */
  isExtra?: boolean;
  cell: (row: T) => ComponentChildren;
}

interface LongTableProperties<T> {
  label: string;
  columns: Column<T>[];
  rows: readonly T[];
  idOf: (row: T) => string;
  onOpen?: (row: T) => void;
  sort?: { key: string; isDown: boolean };
  onSort?: (key: string) => void;
  /** Shown if there are no rows. */
  empty: string;
  /** New rows are added at the end. A reader who is at the end stays there. */
  followsEnd?: boolean;
}

function classOf<T>({ isNumber, isExtra }: Column<T>): string {
  return `cell${isNumber === true ? " number" : ""}${isExtra === true ? " extra" : ""}`;
}

function HeadCell<T>({ column, table, index }: {
  column: Column<T>; table: LongTableProperties<T>; index: number;
}) {
  const isSorted = table.sort?.key === column.key;
  const direction = table.sort?.isDown === true ? "descending" : "ascending";
  return (
    <div role="columnheader" class={classOf(column)} aria-colindex={index + 1}
      aria-sort={isSorted ? direction : "none"}>
      {column.isSortable === true && table.onSort !== undefined ? (
        <button type="button" class="plain" onClick={() => table.onSort?.(column.key)}>
          {column.title}<span aria-hidden="true">{isSorted ? (direction === "ascending" ? " ▴" : " ▾") : ""}</span>
        </button>
      ) : column.title}
    </div>
  );
}

function Row<T>({ row, index, isActive, table, onChoose }: {
  row: T; index: number; isActive: boolean; table: LongTableProperties<T>; onChoose: () => void;
}) {
  return (
    <div role="row" class={isActive ? "line active" : "line"} aria-rowindex={index + 2}
      aria-selected={isActive} data-id={table.idOf(row)} onClick={onChoose}
      onDblClick={() => table.onOpen?.(row)}>
      {table.columns.map((column, columnIndex) => (
        <div key={column.key} role="gridcell" aria-colindex={columnIndex + 1}
          class={classOf(column)}>
          {column.cell(row)}
        </div>
      ))}
    </div>
  );
}

/** The row that a key chooses; null for other keys. */
export function rowAfterKey(key: string, active: number, count: number, pageRows: number): number | null {
  const last = count - 1;
  switch (key) {
    case "ArrowDown": return Math.min(last, active + 1);
    case "ArrowUp": return Math.max(0, active - 1);
    case "PageDown": return Math.min(last, active + pageRows);
    case "PageUp": return Math.max(0, active - pageRows);
    case "Home": return 0;
    case "End": return last;
    default: return null;
  }
}

interface Drawn<T> {
  row: T;
  index: number;
  isActive: boolean;
  columns: Column<T>[];
  node: VNode;
}

/** Keeps the elements of rows that have not changed, so that scrolling draws only new rows. */
function useRows<T>(table: LongTableProperties<T>, first: number, end: number, active: number,
                    choose: (id: string) => void): VNode[] {
  const drawn = useRef(new Map<string, Drawn<T>>());
  const now = new Map<string, Drawn<T>>();
  table.rows.slice(first, end).forEach((row, offset) => {
    const id = table.idOf(row);
    const [index, { columns }] = [first + offset, table];
    const isActive = index === active;
    const old = drawn.current.get(id);
    const isSame = old !== undefined && old.row === row && old.index === index && old.isActive === isActive &&
      old.columns === columns;
    now.set(id, isSame ? old : { row, index, isActive, columns,
      node: <Row key={id} row={row} index={index} isActive={isActive} table={table} onChoose={() => choose(id)} /> });
  });
  drawn.current = now;
  return [...now.values()].map((each) => each.node);
}

function tracksOf<T>(columns: Column<T>[]) {
  const narrow = columns.filter((column) => column.isExtra !== true).map((column) => column.width);
  return { "--columns": columns.map((column) => column.width).join(" "), "--columns-narrow": narrow.join(" "),
    "--columns-stacked": narrow.slice(1).join(" ") };
}

/**
 * Keeps a reader at the end while rows are added. The position is read before the new rows are drawn. A scroll
 * event would be too late: it comes a frame later, when further rows can have moved the end.
 */
function useFollowing<T>(table: LongTableProperties<T>, scroller: RefObject<HTMLDivElement | null>,
                         rowHeight: number, onScrolled: (top: number) => void): void {
  /** Where the table last scrolled by itself. A smaller window moves the end, but not this position. */
  const ownTop = useRef(0);
  const before = table.followsEnd === true ? scroller.current : null;
  const hasLeftEnd = before !== null && before.scrollTop < ownTop.current - 1 &&
    before.scrollHeight - before.scrollTop - before.clientHeight >= rowHeight;
  if (hasLeftEnd) ownTop.current = Infinity;
  useLayoutEffect(() => {
    const element = scroller.current;
    if (element === null || table.followsEnd !== true || hasLeftEnd) return;
    element.scrollTop = element.scrollHeight;
    ownTop.current = element.scrollTop;
    onScrolled(element.scrollTop);
  }, [table.rows, table.followsEnd]);
}

export function LongTable<T>(table: LongTableProperties<T>) {
  const scroller = useRef<HTMLDivElement>(null);
  const [scrollTop, setScrollTop] = useState(0);
  const [size, setSize] = useState({ width: kStackedWidth, height: 600 });
  const shape = size.width < kStackedWidth ? "stacked" : "plain";
  const rowHeight = kRowHeights[shape];
  const height = size.height - rowHeight;
  const [activeId, setActiveId] = useState("");
  const { rows } = table;
  useLayoutEffect(() => {
    const element = scroller.current;
    if (element === null) return;
    const observer = new ResizeObserver(() => setSize({ width: element.clientWidth, height: element.clientHeight }));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  useFollowing(table, scroller, rowHeight, setScrollTop);
  const { first, end, above, below } = windowOf(scrollTop, height, rowHeight, rows.length);
  const active = activeId === "" ? -1 : rows.findIndex((row) => table.idOf(row) === activeId);
  const lines = useRows(table, first, end, active, setActiveId);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.target !== scroller.current || rows.length === 0) return;
    const activeRow = rows[active];
    if (event.key === "Enter" && activeRow !== undefined) table.onOpen?.(activeRow);
    const next = rowAfterKey(event.key, active, rows.length, Math.floor(height / rowHeight) - 1);
    const nextRow = next === null ? undefined : rows[next];
    if (next === null || nextRow === undefined || scroller.current === null) return;
    event.preventDefault();
    setActiveId(table.idOf(nextRow));
    scroller.current.scrollTop = scrollTo(next, scroller.current.scrollTop, height, rowHeight);
  };
  return (
    <div class={`long-table ${shape}`} role="grid" aria-label={table.label} aria-rowcount={rows.length + 1}
      aria-colcount={table.columns.length} style={tracksOf(table.columns)}>
      <div class="scroller" ref={scroller} role="rowgroup" tabIndex={0} aria-label={`Rows of ${table.label}`}
        onKeyDown={onKeyDown} onScroll={(event) => setScrollTop(event.currentTarget.scrollTop)}>
        <div class="line head" role="row" aria-rowindex={1}>
          {table.columns.map((column, index) => (
            <HeadCell key={column.key} column={column} table={table} index={index} />
          ))}
        </div>
        {rows.length === 0 && <div role="row"><p role="gridcell" class="quiet empty">{table.empty}</p></div>}
        <div style={{ height: `${above}px` }} />
        {lines}
        <div style={{ height: `${below}px` }} />
      </div>
    </div>
  );
}
