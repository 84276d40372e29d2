body: {said: "{{.hook}}", deep: [{v: "H {{.hook}} H"}], quoted: '{"v": "{{.quoted}}"}'}
