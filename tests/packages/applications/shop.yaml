topics:
  - {name: orders, partitions: 1}
  - {name: payments, partitions: 1}
users:
  - {name: shop, password: {env: SHOP_PASSWORD}}
acls:
  - {user: shop, topic: orders, operations: [write]}
