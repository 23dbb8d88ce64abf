int main() {
  start();
  serve();
  stop();
}
