package shop;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.env.Environment;
import ottla.junit.Ottla;
import ottla.junit.OttlaCluster;

/** Only its cluster sets this class apart from {@link ShopTest}, and Spring must not give both one context. */
@SpringBootTest
@Ottla(seed = "../seed.json", console = true)
class AnotherClusterTest {
    @Test
    void hasItsOwnContext(OttlaCluster ottla, @Autowired Shop shop, @Autowired Environment spring) throws Exception {
        assertEquals(ottla.bootstrap(), spring.getProperty("spring.kafka.bootstrap-servers"));
        assertEquals(ottla.schemaRegistry().get(), spring.getProperty("spring.kafka.properties.schema.registry.url"));
        assertEquals("{\"total\":12}", shop.orders.poll(60, SECONDS));
    }
}
