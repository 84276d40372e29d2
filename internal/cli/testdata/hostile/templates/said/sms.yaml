text: "T {{.sms}} T"
