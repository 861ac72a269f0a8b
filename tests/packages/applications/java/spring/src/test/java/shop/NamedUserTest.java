package shop;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.kafka.autoconfigure.KafkaConnectionDetails;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.core.ProducerFactory;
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
    void eachClientHasTheAddressOfTheTest(
            OttlaCluster ottla,
            @Autowired ProducerFactory<?, ?> producers,
            @Autowired ConsumerFactory<?, ?> consumers,
            @Autowired KafkaAdmin admin,
            @Autowired KafkaConnectionDetails connection) {
        var expected = List.of(ottla.bootstrap().split(","));
        assertEquals(expected, addresses(producers.getConfigurationProperties()));
        assertEquals(expected, addresses(consumers.getConfigurationProperties()));
        assertEquals(expected, addresses(admin.getConfigurationProperties()));
        assertEquals(expected, connection.getStreams().getBootstrapServers());
    }

    private static Object addresses(Map<String, Object> configs) {
        return ConfigDef.parseType("bootstrap.servers", configs.get("bootstrap.servers"), ConfigDef.Type.LIST);
    }
}
