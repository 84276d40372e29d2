text: '{{slice .content 3 7}} {{index .numbers 2}}'
