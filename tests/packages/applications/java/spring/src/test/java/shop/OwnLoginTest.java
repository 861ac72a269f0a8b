package shop;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import ottla.junit.Ottla;

@SpringBootTest(properties = {
    "shop.listens=false",
    "spring.kafka.properties.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
            + "username='shop' password='${SHOP_PASSWORD}';"
})
@Ottla(login = true, apply = "../shop.yaml", name = "own login")
class OwnLoginTest {
    @Test
    void theLoginOfTheTestReplacesTheSuperUser(@Autowired KafkaTemplate<String, String> kafka) throws Exception {
        kafka.send("orders", "order").get();
        assertThatThrownBy(() -> kafka.send("payments", "payment").get())
                .hasRootCauseInstanceOf(TopicAuthorizationException.class);
    }
}
