// A live list with a search box and pages.
import type { Live } from "maceken/browser";
import { useLive } from "maceken/react";
import { useEffect, useState, type ReactNode } from "react";
import { Problem } from "./client.tsx";

type Page<Row> = { rows: readonly Row[]; next?: string; total: number; isStale?: boolean };
/** `cursors` has one for each page after the first, up to the one that is shown. `ahead` counts the clicks on Next that wait for theirs. */
type Position = { search: string; cursors: string[]; ahead: number };

export function Table<Row>({ title, query, row }: {
  title: string;
  query(search: string, after?: string): Live<Page<Row>>;
  row(row: Row): ReactNode;
}) {
  const [{ search, cursors, ahead }, setPosition] = useState<Position>({ search: "", cursors: [], ahead: 0 });
  const move = (cursors: string[], ahead = 0) => setPosition({ search, cursors, ahead });
  const { value, error, outage, isFresh, isPrevious } = useLive(query(search, cursors.at(-1)), { keepPrevious: true });
  useEffect(() => {
    // A deployment has changed the order, or the last rows have gone.
    if (error?.code === "MK_CURSOR_INVALID") move([]);
    else if (!isFresh || !value) return;
    else if (value.rows.length === 0 && cursors.length > 0) move(cursors.slice(0, -1));
    else if (ahead > 0) value.next ? move([...cursors, value.next], ahead - 1) : move(cursors);
  });
  // While the server is away, the rows of another search or page would pass for the result.
  const page = outage && isPrevious ? undefined : value;
  const state = outage ? "(no connection)" : isPrevious ? "(loading)" : page?.isStale && "(updating)";
  return (
    <section aria-busy={!isFresh}>
      <h2>{page?.total} {title} {state}</h2>
      <input type="search" placeholder="Search" aria-label={`Search ${title}`} maxLength={100}
        onChange={(event) => setPosition({ search: event.target.value, cursors: [], ahead: 0 })} />
      {/* Above the rows, the buttons never move, and each page is seen from its start. */}
      {(cursors.length > 0 || page?.next) && (
        <nav>
          <button aria-disabled={cursors.length === 0} onClick={() => move(cursors.slice(0, -1))}>Previous</button>
          <span>Page {cursors.length + 1}</span>
          <button aria-disabled={isFresh && !page?.next} onClick={() => move(cursors, ahead + 1)}>Next</button>
        </nav>
      )}
      <Problem error={error} />
      {page?.rows.map(row)}
      {page?.total === 0 && isFresh && search.trim() && <p>Nothing matches “{search}”.</p>}
    </section>
  );
}
