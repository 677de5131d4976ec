FROM node:22-slim
WORKDIR /app
COPY package.json .
RUN npm install
COPY app.js .
USER 1000
CMD ["node", "app.js"]
