"""Generated systems with known answers: see README.md beside this package."""
