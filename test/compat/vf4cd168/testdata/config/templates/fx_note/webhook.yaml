body: {n: "{{.n}}", discount: "{{.discount | default nil}}"}
