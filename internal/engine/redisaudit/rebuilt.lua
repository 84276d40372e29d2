-- Stores the run IDs ARGV[1] in KEYS[1], and sets KEYS[2] to delay the next rebuild by ARGV[2] ms.
redis.call('SET', KEYS[1], ARGV[1])
redis.call('SET', KEYS[2], '1', 'PX', ARGV[2])
return 1
