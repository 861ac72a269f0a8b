"""What an operator does with the chart. Each scenario has a namespace of its own."""
