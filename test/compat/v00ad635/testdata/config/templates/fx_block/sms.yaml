text: |
  Fixture
  {{.n}}
