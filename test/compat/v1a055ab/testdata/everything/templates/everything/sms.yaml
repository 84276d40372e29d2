text: Order {{.id}} comes today.
