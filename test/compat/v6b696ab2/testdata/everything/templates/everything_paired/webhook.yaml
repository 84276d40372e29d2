body: {text: "Order {{slackescape .id}}"}
