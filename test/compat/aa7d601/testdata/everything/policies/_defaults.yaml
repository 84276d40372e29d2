# What holds for each type of the folder that says nothing else.
dedupe_window: 168h
tombstone: 15m
lease: 2m
