import { h } from 'vue';
import { RouterLink } from 'vue-router';

export default {
  props: ['id'],
  setup: props => () => [
    h('img', { src: '/logo.svg', alt: '' }),
    h('h1', `Order ${props.id}`),
    h(RouterLink, { to: `/orders/${Number(props.id) + 1}` }, () => 'Next'),
  ],
};
