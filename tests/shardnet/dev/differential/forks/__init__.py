"""The differential test on forks: `dev` against anvil, and `dev` behind a failing provider against `dev` behind a sound one."""
