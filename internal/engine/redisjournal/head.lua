-- Returns the head and the server's time, without a write.
noticeLostStreams()
return {head.start, head.last, head.beat, now}
