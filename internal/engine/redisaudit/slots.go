package redisaudit

import "strconv"

const (
	slots = 16384
	// clusterMarkers is the number of markers in a cluster. They are spread evenly over the slots, so every
	// primary has one unless it serves much less than a sixteenth of them.
	clusterMarkers = 16
)

// markerKeys returns the keys of the data-loss markers.
func markerKeys(ledgerID string, cluster bool) []string {
	if !cluster {
		return []string{"{" + ledgerID + "}:marker"}
	}
	keys := make([]string, clusterMarkers)
	for i, left := 0, clusterMarkers; left > 0; i++ {
		tag := ledgerID + "/" + strconv.Itoa(i)
		if n := hashSlot(tag) / (slots / clusterMarkers); keys[n] == "" {
			keys[n] = "{" + tag + "}:marker"
			left--
		}
	}
	return keys
}

// hashSlot returns the cluster slot of a hash tag: its CRC16 (XMODEM) modulo the number of slots.
func hashSlot(tag string) int {
	crc := uint16(0)
	for i := range len(tag) {
		crc ^= uint16(tag[i]) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
	}
	return int(crc) % slots
}
