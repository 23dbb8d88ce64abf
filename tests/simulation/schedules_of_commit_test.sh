#!/bin/sh
# Checks the invariants of membership under random faults. The seeds come from the commit, so that each commit tries
# other schedules, and a second run of one commit tries the same.
set -eu
commit=$(git -C "$TROUPE_SOURCE_DIR" rev-parse HEAD) || commit=1  # A source archive has no commit.
seed=$((0x$(echo "$commit" | cut -c1-12)))
echo "The first seed is $seed."
exec "$TROUPE_BIN_DIR/troupe_sim" membership --schedules 50 --first-seed "$seed" --threads 1
