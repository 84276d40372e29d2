text: Order {{.id}} comes today.
locale: en
