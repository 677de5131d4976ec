import { createApp, h } from 'vue';
import { createRouter, createWebHistory, RouterView } from 'vue-router';

const routes = [{ path: '/orders/:id', props: true, component: () => import('./order.mjs') }];

createApp(() => h(RouterView)).use(createRouter({ history: createWebHistory(), routes })).mount('#app');
