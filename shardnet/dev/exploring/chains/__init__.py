"""One order on the real chains. `run` runs it, and `records` describes it.

`jobs` finds the messages and jobs that can run next. `forcing` adds the moves that force a failure, and `forced` names them. `activity`,
`mistakes` and `ordered` find the ways in which a test checks less than it seems to.
"""
