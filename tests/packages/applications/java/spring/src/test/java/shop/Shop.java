package shop;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.KafkaListener;

/** The application under test. */
@SpringBootApplication(proxyBeanMethods = false)
class Shop {
    final BlockingQueue<String> orders = new LinkedBlockingQueue<>();

    @KafkaListener(topics = "orders", groupId = "shop", autoStartup = "${shop.listens:true}")
    void receive(String order) {
        orders.add(order);
    }
}
