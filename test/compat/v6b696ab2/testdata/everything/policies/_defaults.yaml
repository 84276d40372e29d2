# Defaults for all policies in this folder.
dedupe_window: 168h
tombstone: 15m
lease: 2m
ignore_unsubscribes: false
