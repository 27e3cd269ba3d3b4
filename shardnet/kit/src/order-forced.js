// Names the moves that force a failure, as shardnet.testing.orders.forced does in Python.
// Such a move is a variant of a delivery or job, and is named MOVE>FAILURE, as in 0>1>skip. No other move has two ">".

export const SKIP = "skip";
export const OUT_OF_GAS = "out-of-gas";
/** A random draw takes a plain move this many times as often as one variant. With even odds, the first messages would get all failures. */
const PLAIN_WEIGHT = 8;

/** Return the failure that a move forces, or null for a plain move. */
export const failureOf = (move) => move.match(/^[^>]*>[^>]*>([^>]*)$/)?.[1] ?? null;

/** Return the move without its forced failure. */
export const plain = (move) => (failureOf(move) ? move.slice(0, move.lastIndexOf(">")) : move);

/** Return the moves in the Map `ready` that force a failure on the plain `move`. */
export const variants = (move, ready) => [...ready.keys()].filter((name) => name !== move && plain(name) === move);

/** Return a list to draw from evenly, which repeats each move by its weight. */
export function weighted(moves) {
  return moves.some(failureOf) ? moves.flatMap((move) => Array(failureOf(move) ? 1 : PLAIN_WEIGHT).fill(move)) : moves;
}

/** Return the moves of an order that have forced a failure. */
export const forcedIn = ({ moves }) => moves.filter(({ name }) => failureOf(name));
