package shop;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.kafka.autoconfigure.KafkaProperties;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import ottla.junit.Ottla;
import ottla.junit.OttlaCluster;

@SpringBootTest(properties = "shop.listens=false")
@Ottla(user = "shop", apply = "../shop.yaml")
class NamedUserTest {
    @Test
    void aMissingAclFailsTheApplication(OttlaCluster ottla, @Autowired KafkaTemplate<String, String> kafka)
            throws Exception {
        assertNotEquals(ottla.adminUser(), ottla.user());
        kafka.send("orders", "order").get();
        assertThatThrownBy(() -> kafka.send("payments", "payment").get())
                .hasRootCauseInstanceOf(TopicAuthorizationException.class);
    }

    @Test
    void eachClientHasTheAddressOfTheTest(OttlaCluster ottla, @Autowired KafkaProperties kafka) {
        assertEquals(ottla.bootstrap(), kafka.buildProducerProperties().get("bootstrap.servers"));
        assertEquals(ottla.bootstrap(), kafka.buildConsumerProperties().get("bootstrap.servers"));
        assertEquals(ottla.bootstrap(), kafka.buildAdminProperties().get("bootstrap.servers"));
        assertEquals(ottla.bootstrap(), kafka.buildStreamsProperties().get("bootstrap.servers"));
    }
}
